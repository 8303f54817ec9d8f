api 1050 DescribeLosses 0-0 flexible 0+

request

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Losses []DescribedLoss 0+                                   # the losses that no operator has acknowledged
    LossId int64 0+                                           # identifies the loss in AcknowledgeLosses
    Topic string 0+                                           # the topic
    PartitionIndex int32 0+                                   # the partition, from 0
    BrokerId int32 0+                                         # the broker that found the loss, or that was elected
    Kind int8 0+                                              # a LossKind
    FirstOffset int64 0+                                      # the first lost offset, -1 if unknown
    EndOffset int64 0+                                        # the offset after the last lost one, -1 if unknown
    FoundAtMs int64 0+                                        # when the loss was found, in ms since 1970
    Reason string 0+                                          # what has happened, as a clause
