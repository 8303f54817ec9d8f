record 1000 LossRecord 0 flexible 0+
  LossId int64 0+                                             # unique in the cluster
  TopicId uuid 0+                                             # the topic
  PartitionIndex int32 0+                                     # the partition, from 0
  BrokerId int32 0+                                           # the broker that found the loss, or that was elected
  Kind int8 0+                                                # a LossKind
  FirstOffset int64 0+                                        # the first lost offset, -1 if unknown
  EndOffset int64 0+                                          # the offset after the last lost one, -1 if unknown
  FoundAtMs int64 0+                                          # when the loss was found, in ms since 1970
  Reason string 0+                                            # what has happened, as a clause
