record 19 StreamsGroupMemberMetadataKey 0 flexible none
  GroupId string 0                                            # the streams group
  MemberId string 0                                           # the member, as the coordinator named it
