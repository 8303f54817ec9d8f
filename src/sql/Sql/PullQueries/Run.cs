using System.Globalization;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Formats;
using Milena.Sql.Functions;

namespace Milena.Sql.PullQueries;

/// <summary>
/// The state that the parts of one running pull query share: the topics, the work to do before the first row, and the
/// limits on memory.
/// </summary>
internal sealed class Run(ITopicReader topics, long maxRows, long maxBytes, ServiceMemory memory)
{
    /// <summary>The setting for the number of rows that a query may keep at a time.</summary>
    public const string MaxRowsSetting = "ksql.query.pull.max.rows.held";

    /// <summary>The setting for the bytes that these rows may take.</summary>
    public const string MaxBytesSetting = "ksql.query.pull.max.bytes.held";

    private readonly List<Func<Task>> _startupTasks = [];
    private long _rows;
    private long _bytes;

    public ITopicReader Topics => topics;

    /// <summary>
    /// The query's memory account. Buffered rows are charged through <see cref="OpenReservation"/>. Other buffers and
    /// caches are charged directly, because the limits on held rows do not apply to them.
    /// </summary>
    public MemoryAccount Memory { get; } = StatementBudget.OpenAccount(memory, "The query");

    /// <summary>The records that the query has left out because of an error.</summary>
    public DropCounter Dropped { get; } = new(TimeProvider.System);

    /// <summary>
    /// A callback that counts a dropped row, and ignores null. The recorded cause may quote the row's values, because
    /// the client is allowed to read the row anyway.
    /// </summary>
    public Action<RowProblem?> Report => field ??= CountDroppedRow;

    public bool HasWrappedSum { get; private set; }

    public CancellationToken Cancellation { get; private set; }

    /// <exception cref="SqlException">A setting for a limit is invalid.</exception>
    public static Run Create(ITopicReader topics, FunctionCatalog functions) => new(
        topics,
        ReadLimitSetting(functions.Settings, MaxRowsSetting) ?? functions.Dialect.Rules.MaxRowsHeld,
        ReadLimitSetting(functions.Settings, MaxBytesSetting) ?? (ServiceMemory.HeapBytes / 4),
        topics.Memory);

    /// <summary>Whether a setting that is on by default was switched off.</summary>
    public static bool IsSettingDisabled(IReadOnlyDictionary<string, string> settings, string name) =>
        "false".Equals(settings.GetValueOrDefault(name), StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Schedules work to run before the first row is computed, after the work that was scheduled earlier.
    /// </summary>
    public void ScheduleAtStart(Func<Task> load) => _startupTasks.Add(load);

    public async Task BeginAsync(CancellationToken cancellation)
    {
        Cancellation = cancellation;
        foreach (var load in _startupTasks)
        {
            await load();
        }

        _startupTasks.Clear();
    }

    public void ReportWrappedSum()
    {
        HasWrappedSum = true;

        // A view that recomputes a sum reads no flag. Its query listens to the problems of rows.
        RowProblems.ReportWrappedSum();
    }

    /// <summary>Releases the memory of the rows that were kept until the end.</summary>
    public void End() => Memory.Dispose();

    /// <summary>Opens a reservation for the rows that one operator buffers. Disposing it releases them.</summary>
    public Holding OpenReservation() => new(this);

    private static long? ReadLimitSetting(IReadOnlyDictionary<string, string> settings, string name)
    {
        if (!settings.TryGetValue(name, out var text))
        {
            return null;
        }

        if (!long.TryParse(text, CultureInfo.InvariantCulture, out var limit) || limit <= 0)
        {
            throw new SqlException($"Invalid value {text} for {name}: it takes a whole number of at least 1.");
        }

        return limit;
    }

    private static SqlException CreateLimitError(string limit, string setting) => SqlError.Of(
        SqlError.OutOfMemory,
        $"To sort, group or join its rows, the query needs more than {limit}. Let WHERE choose fewer, or set '{setting}' to a larger number.");

    private void CountDroppedRow(RowProblem? problem)
    {
        if (problem?.Drop is not { } drop)
        {
            return;
        }

        var error = problem.Error is FieldException or ChangeException ? problem.Error.InnerException : problem.Error;
        if (error is not null)
        {
            drop = drop with { Cause = $"{drop.Cause}: {error.Message}" };
        }

        Dropped.AddDropped(drop);
    }

    private void AddAndCheckLimits(long rows, long bytes)
    {
        var allRows = Interlocked.Add(ref _rows, rows);
        var allBytes = Interlocked.Add(ref _bytes, bytes);
        if (rows > 0 && allRows > maxRows)
        {
            throw CreateLimitError($"{maxRows} of them in memory", MaxRowsSetting);
        }

        if (bytes > 0 && allBytes > maxBytes)
        {
            throw CreateLimitError($"{maxBytes} bytes of memory", MaxBytesSetting);
        }
    }

    /// <summary>
    /// The memory reservation of one operator. Thread-safe. Its methods throw an <see cref="SqlException"/> when the
    /// query exceeds a limit.
    /// </summary>
    public sealed class Holding(Run run) : IDisposable
    {
        private long _rows;
        private long _bytes;

        public long Bytes => Volatile.Read(ref _bytes);

        /// <summary>Counts a row in a list or hash table.</summary>
        /// <param name="moreBytes">Additional bytes that are retained with the row.</param>
        public void Add(object?[] row, long moreBytes = 0) => AdjustUsage(1, Sizes.Entry + Sizes.Of(row) + moreBytes);

        /// <summary>Counts rows that are kept as columns.</summary>
        public void AddRows(long rows, long bytes) => AdjustUsage(rows, bytes);

        public void Remove(object?[] row, long moreBytes = 0) =>
            AdjustUsage(-1, -(Sizes.Entry + Sizes.Of(row) + moreBytes));

        /// <summary>Counts bytes without counting a row.</summary>
        public void Grow(long bytes)
        {
            if (bytes != 0)
            {
                AdjustUsage(0, bytes);
            }
        }

        /// <summary>Releases all counted rows and bytes. The reservation can be used again afterwards.</summary>
        public void Dispose()
        {
            var bytes = Interlocked.Exchange(ref _bytes, 0);
            run.Memory.Add(-bytes);
            run.AddAndCheckLimits(-Interlocked.Exchange(ref _rows, 0), -bytes);
        }

        private void AdjustUsage(long rows, long bytes)
        {
            run.Memory.Add(bytes);
            Interlocked.Add(ref _rows, rows);
            Interlocked.Add(ref _bytes, bytes);
            run.AddAndCheckLimits(rows, bytes);
        }
    }
}
