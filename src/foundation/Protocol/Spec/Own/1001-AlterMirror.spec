api 1001 AlterMirror 0-0 flexible 0+

request
  TimeoutMs int32 0+                                          # how long the broker may take, in ms
  Mirror string 0+                                            # the mirror
  Action int8 0+                                              # a MirrorAction
  ValidateOnly bool 0+                                        # check the request, change nothing
  IsFinal bool 0+                                             # switch: without the source; return: hand back; stop: delete topics
  PatienceMs int32 0+                                         # how long a switch waits for the last records, in ms
  SourceClusterId string 0+                                   # the source, as a broker has found it; clients leave it empty
  State int8 0+                                               # the MirrorState to move to
  Settings []Setting 0+                                       # one entry a setting of the mirror
    Name string 0+                                            # the setting
    Value string 0+ null 0+                                   # its value, null to remove it
  Topics []AlteredTopic 0+                                    # one entry a topic
    Name string 0+                                            # the topic
    TopicId uuid 0+                                           # its id here; for a topic to add, at the source
    Epoch int32 0+                                            # the epoch that the supervisor has seen; for a topic to add, the source's leader epoch
    Partitions int32 0+                                       # how many partitions it has at the source
    Replicas int32 0+                                         # how many replicas it has at the source
    Note string 0+ null 0+ = null                             # what people should know about the new state, null for nothing
    SwitchOffsets []int64 0+                                  # the end offsets at the switch, by partition
    Values []NamedValue 0+                                    # the settings of a topic to add
      Name string 0+                                          # the setting
      Value string 0+ null 0+                                 # its value, null to remove it
    ExpectedProgress bytes 0+ tag 0 0+                        # the MirrorTopicProgress that the supervisor has seen
    Progress bytes 0+ tag 1 0+                                # the MirrorTopicProgress that replaces it
    Truncations []Truncation 0+ tag 2 0+                      # one entry a partition to truncate
      PartitionIndex int32 0+                                 # the partition, from 0
      LeaderEpoch int32 0+                                    # the leader epoch in which the copy was read
      Offset int64 0+                                         # the first offset to remove
      SavedEndOffset int64 0+                                 # the end of the copy
  FailoverId uuid 0+ tag 0 0+                                 # makes a forced switch a failover, and identifies it; else zero
  Owner string 0+ null 0+ tag 1 0+ = null                     # the new owner, as a broker has found it; clients leave it null
  OwnerProblem string 0+ null 0+ tag 2 0+ = null              # why the mirror waits for an owner, null if it does not
  Connectors []Connector 0+ tag 3 0+                          # one entry a copied connector whose state changes
    Name string 0+                                            # the connector
    State int8 0+                                             # a CopiedConnectorState
  Copies []Copy 0+ tag 4 0+                                   # one entry a copied value that changes, as in MirrorCopyRecord
    Kind int8 0+                                              # a CopyKind
    Key string 0+                                             # the digest of what identifies the value
    Digest string 0+ null 0+ = null                           # the digest of the value; null to forget it
    PendingDigest string 0+ null 0+ = null                    # the digest that a change under way gives it, null for no change
    Retention int8 0+                                         # a CopyRetention

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # the same in words, null where the code says it all
  Topics []string 0+                                          # the topics that the request is about
