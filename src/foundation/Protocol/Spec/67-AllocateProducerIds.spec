api 67 AllocateProducerIds 0-0 flexible 0+

request
  BrokerId int32 0+                                           # the broker
  BrokerEpoch int64 0+ = -1                                   # the epoch of the broker's incarnation: the metadata offset of its registration

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ProducerIdStart int64 0+                                    # the first producer id of the block
  ProducerIdLen int32 0+                                      # how many producer ids the block has
