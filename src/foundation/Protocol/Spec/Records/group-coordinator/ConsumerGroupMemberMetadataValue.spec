record 5 ConsumerGroupMemberMetadataValue 0 flexible 0+
  InstanceId string 0+ null 0+                                # the name of a static member, null for a dynamic one
  RackId string 0+ null 0+                                    # where the member is, null where unknown
  ClientId string 0+                                          # the client id that the member's requests carry
  ClientHost string 0+                                        # the address that the member's requests come from
  SubscribedTopicNames []string 0+                            # the topics the member subscribes to
  SubscribedTopicRegex string 0+ null 0+                      # a regular expression of the topics the member subscribes to, null for none
  RebalanceTimeoutMs int32 0+ = -1                            # how long a member may take to rejoin, in ms
  ServerAssignor string 0+ null 0+                            # the assignor the member would have the coordinator use, null for whichever
  ClassicMemberMetadata ClassicMemberMetadata 0+ null 0+ tag 0 0+  # what a member of the classic protocol said when it joined, null for others
    SessionTimeoutMs int32 0+                                 # a member silent for longer is out, in ms
    SupportedProtocols []ClassicProtocol 0+                   # the assignors that the member knows, with what each of them needs to know
      Name string 0+                                          # the assignor
      Metadata bytes 0+                                       # the member's subscription, in bytes only clients understand
