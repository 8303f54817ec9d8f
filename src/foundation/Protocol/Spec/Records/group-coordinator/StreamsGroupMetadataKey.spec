record 17 StreamsGroupMetadataKey 0 flexible none
  GroupId string 0                                            # the streams group
