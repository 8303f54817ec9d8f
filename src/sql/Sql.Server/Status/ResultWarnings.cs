using System.Globalization;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Status;

/// <summary>Collects the sentences of the warning for one reader.</summary>
/// <remarks>They name only what the user may see, besides the sources that the statement reads.</remarks>
internal sealed class ResultWarnings(UserPermissions rights)
{
    private const string Hint = "In psql, SELECT * FROM milena_queries says more.";

    private readonly List<string> _sentences = [];

    /// <summary>The sentences about streams and tables, of which milena_queries says nothing.</summary>
    private readonly List<string> _sourceSentences = [];
    private readonly HashSet<string> _kinds = [];

    /// <summary>Null if there is nothing to warn of.</summary>
    public string? Text
    {
        get
        {
            string[] hints = _sentences.Count == 0 ? [] : [Hint];
            return _kinds.Count == 0 ? null : string.Join(' ', [.. _sentences, .. hints, .. _sourceSentences]);
        }
    }

    /// <summary>Whether both warn of the same problems, though perhaps with other counts.</summary>
    public bool HasSameKinds(ResultWarnings other) => _kinds.SetEquals(other._kinds);

    public void AddStaleness(Source read, Staleness staleness, bool isUpstream) => AddOnce(
        $"{read.Name} stale",
        $"The rows of {read.Name} may be out of date: {NameQuery(isUpstream)} {staleness.Predicate}.");

    public void AddHeldStatement(Source read) => AddOnce(
        $"{read.Name} stale", $"The rows of {read.Name} may be out of date: this node cannot apply a statement.");

    public void AddMisplacedKeys(Source read, string problem) => AddOnce(
        $"{read.Name} misplaced",
        $"The rows of {read.Name} may be wrong, because of its query or one that feeds it. {problem}");

    public void AddIncompleteCut(Source read, Plan query) => AddOnce(
        $"{read.Name} cut",
        $"The rows of {read.Name} may show half of an update: {NameQuery(query.Sink.Topic != read.Topic)} reads too "
            + "few partitions to commit the offsets of so many others.");

    public void AddGuessedEncodings(Source read, Source guessing)
    {
        var guess = rights.MaySee(guessing.Topic)
            ? $"{guessing.Name} guesses the scale or unit of {string.Join(", ", GuessedEncodings.ListPaths(guessing))}"
            : "one of its sources guesses a scale or unit";
        AddOnceForSource(
            $"{read.Name} guessed",
            $"The values of {read.Name} may be wrong: {guess}, and would not notice a change in the database. "
                + "Use FORMAT='CDC', or confirm the guess with VALUE_ENCODINGS or KEY_ENCODINGS.");
    }

    public void AddExpiredRows(Source read, Source table)
    {
        var name = rights.MaySee(table.Topic) ? $"the table {table.Name}" : "a table that feeds it";
        AddOnceForSource(
            $"{read.Name} expired",
            $"The rows of {read.Name} may differ from its query's result: retention has deleted records of {name}, "
                + "and a view keeps the rows that it has read. A table's topic needs cleanup.policy=compact.");
    }

    public void AddCondition(Source read, QueryCondition condition)
    {
        var (query, staleness, drops, hasLeftoverRows) = condition;
        var isUpstream = query.Sink.Topic != read.Topic;
        if (staleness is not null)
        {
            AddStaleness(read, staleness, isUpstream);
        }

        var start = $"The rows of {read.Name} may be wrong: {NameQuery(isUpstream)}";
        if (drops is { Dropped: > 0 })
        {
            var count = FormatCount(drops.Dropped, "record");
            AddOnce($"{read.Name} dropped", $"{start} has dropped {count}.{Explain(query, drops.LastDrop)}");
        }

        if (drops is { Failed: > 0 })
        {
            var count = FormatCount(drops.Failed, "value");
            AddOnce($"{read.Name} failed", $"{start} cannot compute {count}.{Explain(query, drops.LastFailure)}");
        }

        if (hasLeftoverRows)
        {
            AddOnce($"{read.Name} leftover", $"{start} has kept rows that its rebuild has not computed.");
        }
    }

    private static string NameQuery(bool isUpstream) => isUpstream ? "a query that feeds it" : "its query";

    private static string FormatCount(long count, string noun) =>
        count == 1 ? $"1 {noun}" : string.Create(CultureInfo.InvariantCulture, $"{count} {noun}s");

    private string Explain(Plan query, DropCause? cause)
    {
        if (cause is null || !rights.MaySee(query) || !rights.MaySeeSources(query))
        {
            return "";
        }

        return $" The last: {cause} {RecoveryPlanner.FormatResume(query)} KEEP STATE; accepts that.";
    }

    private void AddOnce(string kind, string sentence)
    {
        if (_kinds.Add(kind))
        {
            _sentences.Add(sentence);
        }
    }

    private void AddOnceForSource(string kind, string sentence)
    {
        if (_kinds.Add(kind))
        {
            _sourceSentences.Add(sentence);
        }
    }
}
