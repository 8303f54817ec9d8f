record 10 ShareGroupMemberMetadataValue 0 flexible 0+
  RackId string 0+ null 0+                                    # where the member is, null where unknown
  ClientId string 0+                                          # the client id that the member's requests carry
  ClientHost string 0+                                        # the address that the member's requests come from
  SubscribedTopicNames []string 0+                            # the topics the member subscribes to
