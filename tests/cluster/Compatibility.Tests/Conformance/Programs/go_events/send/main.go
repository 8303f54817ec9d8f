// send ADDRESS TOPIC VALUE... writes the values to partition 0. It passes no delivery channel, so reports arrive among the producer's events.
package main

import (
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/kafka"
)

const flushTimeoutMs = 1000

func main() {
	address, topic, values := os.Args[1], os.Args[2], os.Args[3:]
	producer, err := kafka.NewProducer(&kafka.ConfigMap{"bootstrap.servers": address})
	if err != nil {
		log.Fatal(err)
	}
	defer producer.Close()

	target := kafka.TopicPartition{Topic: &topic, Partition: 0}
	for _, value := range values {
		if err := producer.Produce(&kafka.Message{TopicPartition: target, Value: []byte(value)}, nil); err != nil {
			log.Fatal(err)
		}
	}

	producer.Flush(flushTimeoutMs)
	for pending := len(values); pending > 0; {
		if report, isReport := (<-producer.Events()).(*kafka.Message); isReport {
			if report.TopicPartition.Error != nil {
				log.Fatal(report.TopicPartition.Error)
			}
			pending--
		}
	}
}
