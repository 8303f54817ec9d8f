using System.Globalization;

namespace Milena.Sql.PullQueries;

/// <summary>
/// The state that the parts of one running pull query share: the topics, the work to do before the first row, and the limit on rows in memory.
/// </summary>
internal sealed class Run(ITopicReader topics, int maxHeld)
{
    /// <summary>The setting for the number of rows that a query may keep at a time.</summary>
    public const string MaxHeldSetting = "ksql.query.pull.max.rows.held";

    private const int DefaultMaxHeld = 1_000_000;

    private readonly List<Func<Task>> _first = [];
    private int _held;

    public ITopicReader Topics => topics;

    public CancellationToken Cancellation { get; private set; }

    /// <exception cref="SqlException">The setting for the number of rows is invalid.</exception>
    public static Run Create(ITopicReader topics, IReadOnlyDictionary<string, string> settings)
    {
        if (!settings.TryGetValue(MaxHeldSetting, out var text))
        {
            return new Run(topics, DefaultMaxHeld);
        }

        return int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0
            ? new Run(topics, number)
            : throw new SqlException($"Invalid value {text} for {MaxHeldSetting}: it takes a whole number of at least 1.");
    }

    /// <summary>Whether a setting that is on by default was switched off.</summary>
    public static bool IsOff(IReadOnlyDictionary<string, string> settings, string name) =>
        "false".Equals(settings.GetValueOrDefault(name), StringComparison.OrdinalIgnoreCase);

    /// <summary>Schedules work to run before the first row is computed, after the work that was scheduled earlier.</summary>
    public void First(Func<Task> load) => _first.Add(load);

    public async Task BeginAsync(CancellationToken cancellation)
    {
        Cancellation = cancellation;
        foreach (var load in _first)
        {
            await load();
        }

        _first.Clear();
    }

    /// <summary>Counts the rows that a part of the query keeps, until that part is done.</summary>
    public Holding Hold() => new(this);

    private void Add(int count)
    {
        _held += count;
        if (_held > maxHeld)
        {
            throw new SqlException(
                $"To sort, group or join its rows, the query needs more than {maxHeld} of them in memory. "
                    + $"Let WHERE choose fewer, or set '{MaxHeldSetting}' to a larger number.");
        }
    }

    public sealed class Holding(Run run) : IDisposable
    {
        private int _count;

        /// <exception cref="SqlException">The query holds too many rows in memory.</exception>
        public void Add()
        {
            _count++;
            run.Add(1);
        }

        public void Release(int count)
        {
            _count -= count;
            run.Add(-count);
        }

        public void Dispose() => Release(_count);
    }
}
