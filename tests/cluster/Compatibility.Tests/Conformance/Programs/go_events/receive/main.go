// receive ADDRESS TOPIC COUNT joins a group, and prints topic, offset and value of COUNT records. It reads the channel of events and never polls.
package main

import (
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/confluentinc/confluent-kafka-go/kafka"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	remaining, err := strconv.Atoi(os.Args[3])
	check(err)
	consumer, err := kafka.NewConsumer(&kafka.ConfigMap{
		"auto.offset.reset":        "earliest",
		"bootstrap.servers":        os.Args[1],
		"go.events.channel.enable": true,
		"group.id":                 "event-readers",
	})
	check(err)
	check(consumer.Subscribe(os.Args[2], nil))

	for remaining > 0 {
		if record, isRecord := (<-consumer.Events()).(*kafka.Message); isRecord {
			fmt.Printf("%s %d %s\n", *record.TopicPartition.Topic, int64(record.TopicPartition.Offset), record.Value)
			remaining--
		}
	}
	check(consumer.Close())
}
