record 15 ProducerIdsRecord 0 flexible 0+
  BrokerId int32 0+                                           # the broker
  BrokerEpoch int64 0+ = -1                                   # the epoch of the broker's incarnation: the metadata offset of its registration
  NextProducerId int64 0+                                     # the first producer id of the next block
