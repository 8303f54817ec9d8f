apiVersion: v2
name: milena
description: A cluster of Milena, an event-streaming platform that speaks Kafka's protocol
type: application
version: 0.6.0
appVersion: "0.6.0"
