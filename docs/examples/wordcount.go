// Counts the words of stdin. The manual runs it as a task.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"strings"
)

func main() {
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(strings.Fields(string(text))))
}
