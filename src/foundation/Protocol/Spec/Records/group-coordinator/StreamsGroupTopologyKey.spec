record 23 StreamsGroupTopologyKey 0 flexible none
  GroupId string 0                                            # the streams group
