api 26 EndTxn 0-5 flexible 3+

request
  TransactionalId string 0+                                   # the transactional producer
  ProducerId int64 0+                                         # the idempotent producer
  ProducerEpoch int16 0+                                      # its epoch; a higher one fences lower ones
  Committed bool 0+                                           # true commits the transaction, false aborts it

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ProducerId int64 5+ = -1 ignorable                          # the idempotent producer, -1 for none
  ProducerEpoch int16 5+ = -1 ignorable                       # its epoch; a higher one fences lower ones; -1 for none
