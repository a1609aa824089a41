// Command probe prints the order in which the scheduler runs twenty goroutines.
package main

func main() {
	const count = 20
	ran := make(chan int, count)
	for i := range count {
		go func() { ran <- i }()
	}
	for range count {
		print(<-ran, " ")
	}
}
