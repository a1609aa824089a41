-- Adminer 4.8.1 MySQL 10.11.19-MariaDB-0+deb12u1 dump

SET NAMES utf8;
SET time_zone = '+00:00';
SET foreign_key_checks = 0;
SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';

USE `shop`;

DELIMITER ;;

DROP FUNCTION IF EXISTS `seven`;;
CREATE DEFINER=`root`@`localhost` FUNCTION `seven`() RETURNS int(11)
    DETERMINISTIC
begin return 7; end;;

DELIMITER ;

SET NAMES utf8mb4;

DROP TABLE IF EXISTS `customers`;
CREATE TABLE `customers` (
  `id` int(11) NOT NULL AUTO_INCREMENT,
  `name` varchar(200) NOT NULL,
  `photo` blob DEFAULT NULL,
  `facts` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL CHECK (json_valid(`facts`)),
  `definer` varchar(9) DEFAULT 'a;b' COMMENT 'COLLATE=utf8mb4_0900_ai_ci',
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;

INSERT INTO `customers` (`id`, `name`, `photo`, `facts`, `definer`) VALUES
(1,	'Zo√´ üêú',	'\0ˇ\'\n\r\\\ZÄ',	'{\"a\": 1}',	'a;b'),
(2,	'it\'s \\;\nUSE `other`;\nCREATE DEFINER=`a`@`b` VIEW utf8mb4_0900_ai_ci\n-- Dump completed',	NULL,	NULL,	'a;b');

DROP VIEW IF EXISTS `names`;
CREATE TABLE `names` (`name` varchar(200));


DROP TABLE IF EXISTS `orders`;
CREATE TABLE `orders` (
  `id` int(11) NOT NULL AUTO_INCREMENT,
  `customer` int(11) DEFAULT NULL,
  `price` decimal(9,2) DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `customer` (`customer`),
  CONSTRAINT `orders_ibfk_1` FOREIGN KEY (`customer`) REFERENCES `customers` (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;

INSERT INTO `orders` (`id`, `customer`, `price`) VALUES
(1,	1,	9.99),
(2,	2,	5.00);

DELIMITER ;;

CREATE TRIGGER `priced` BEFORE INSERT ON `orders` FOR EACH ROW
set new.price = 7;;

DELIMITER ;

DROP TABLE IF EXISTS `names`;
CREATE ALGORITHM=UNDEFINED DEFINER=`root`@`localhost` SQL SECURITY DEFINER VIEW `names` AS select `customers`.`name` AS `name` from `customers`;

-- 2027-01-08 11:21:13
