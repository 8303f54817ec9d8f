using System.Text.RegularExpressions;
using Milena.Client.Sql;

namespace Milena.Operations.Sql;

/// <summary>Runs what a user types, statement by statement, and keeps the settings of SET.</summary>
public sealed partial class SqlSession(SqlClient sql)
{
    /// <summary>Limits the retained results, because a script may have thousands of statements.</summary>
    public const int MaxResults = 20;

    private const string OffsetReset = "auto.offset.reset";

    private readonly SessionProperties _properties = new();
    private readonly LinkedList<StatementRun> _runs = new();

    /// <summary>Whether new push and persistent queries also read the existing records.</summary>
    public bool ReadsFromBeginning
    {
        get => _properties.Find(OffsetReset) == "earliest";
        set => _properties.Set(OffsetReset, value ? "earliest" : "latest");
    }

    /// <summary>The dialect of the statements that follow.</summary>
    public SqlDialect Dialect
    {
        get => _properties.Dialect;
        set => _properties.Dialect = value;
    }

    /// <summary>The statements of the most recent script, newest first.</summary>
    public IReadOnlyList<StatementRun> Runs
    {
        get
        {
            lock (_runs)
            {
                return [.. _runs];
            }
        }
    }

    /// <summary>Returns when all statements have ended, or one has failed.</summary>
    /// <returns>The position of the error in the text, if the server reports it.</returns>
    public async Task<TextPlace?> RunAsync(string text, CancellationToken cancellation)
    {
        lock (_runs)
        {
            _runs.Clear();
        }

        foreach (var statement in SqlScript.Split(text))
        {
            var run = new StatementRun(_properties.ApplyTo(sql), statement.Text);
            AddRun(run);
            if (!await run.RunAsync(cancellation))
            {
                return LocateError(statement, run.Output.Failure);
            }

            if (Set().Match(statement.Text) is { Success: true } set)
            {
                _properties.Set(set.Groups[1].Value, set.Groups[2].Value.Replace("''", "'", StringComparison.Ordinal));
            }
            else if (Unset().Match(statement.Text) is { Success: true } unset)
            {
                _properties.Remove(unset.Groups[1].Value);
            }

            foreach (var result in run.Results)
            {
                _properties.Adopt(result);
            }
        }

        return null;
    }

    private static TextPlace? LocateError(ScriptStatement statement, Exception? failure)
    {
        if (failure is not SqlClientException || SqlScript.FindError(statement.Text, failure.Message) is not { } place)
        {
            return null;
        }

        return place with { Start = statement.Start + place.Start };
    }

    private void AddRun(StatementRun run)
    {
        lock (_runs)
        {
            _runs.AddFirst(run);
            if (_runs.Count > MaxResults)
            {
                _runs.RemoveLast();
            }
        }
    }

    [GeneratedRegex(@"^SET\s+'([^']+)'\s*=\s*'((?:[^']|'')*)'\s*;?$", RegexOptions.IgnoreCase)]
    private static partial Regex Set();

    [GeneratedRegex(@"^UNSET\s+'([^']+)'\s*;?$", RegexOptions.IgnoreCase)]
    private static partial Regex Unset();
}
