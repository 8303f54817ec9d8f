api 22 InitProducerId 0-6 flexible 2+

request
  TransactionalId string 0+ null 0+                           # the transactional producer, null for others
  TransactionTimeoutMs int32 0+                               # how long a transaction may stay open before it is aborted, in ms
  ProducerId int64 3+ = -1                                    # the producer id, -1 for none yet
  ProducerEpoch int16 3+ = -1                                 # the producer's epoch; a higher one fences lower ones. -1 for none yet
  Enable2Pc bool 6+ = false                                   # whether the transactions are prepared and committed by somebody outside (KIP-939)
  KeepPreparedTxn bool 6+ = false                             # whether a prepared transaction is kept rather than aborted (KIP-939)

response
  ThrottleTimeMs int32 0+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ProducerId int64 0+ = -1                                    # the producer id, -1 for none yet
  ProducerEpoch int16 0+                                      # the producer's epoch; a higher one fences lower ones. -1 for none yet
  OngoingTxnProducerId int64 6+ = -1                          # the producer id of the prepared transaction that was kept, -1 for none
  OngoingTxnProducerEpoch int16 6+ = -1                       # its producer epoch, -1 for none
