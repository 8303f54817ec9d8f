namespace Milena.Sql.Views;

/// <summary>How the work of a view is divided among tasks. It decides the view's stores and internal topics.</summary>
internal enum ViewLayout
{
    /// <summary>
    /// One task reads all partitions, so that a commit never holds half of an update. A view that only filters and
    /// maps streams keeps a task for each partition, because no record's results leave its task.
    /// </summary>
    SingleTask,

    /// <summary>
    /// A task for each partition, and a repartition topic before each step with state. A table's records first go to
    /// the task of their key.
    /// </summary>
    Parallel,
}
