namespace Milena.Sql.Execution;

/// <summary>How a query of ksqlDB's planner brings the rows of a stream together that have the same key.</summary>
internal enum Repartitioning
{
    /// <summary>Repartition topics hold whole rows.</summary>
    AllColumns,

    /// <summary>
    /// In the repartition topic of a GROUP BY, columns that the query does not read may be null. A replacing query
    /// cannot miss them, because it must keep the aggregates. In contrast, it may select further columns of a join.
    /// </summary>
    ReadColumns,

    /// <summary>One task reads all partitions, so there are no repartition topics.</summary>
    SingleTask,
}
