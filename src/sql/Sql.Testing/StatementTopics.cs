using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Testing;

/// <summary>Says in which topics statements keep their streams and tables, without running them.</summary>
public static class StatementTopics
{
    /// <summary>
    /// Needs neither topics, schemas nor functions, so it also works for statements that <see cref="DryRun"/> cannot
    /// run.
    /// </summary>
    /// <param name="settings">The server's settings.</param>
    /// <param name="statements">In order, so that types and <c>SET</c> apply to the later ones.</param>
    /// <returns>
    /// For each statement the topic of the stream or table that it creates; null if it creates none, or cannot be
    /// parsed.
    /// </returns>
    public static IReadOnlyList<string?> Find(
        IReadOnlyDictionary<string, string> settings, IReadOnlyList<string> statements)
    {
        using var host = new TestHost();
        var engine = host.CreateEngine(settings);
        return [.. statements.Select(FindCreatedTopic)];

        string? FindCreatedTopic(string text)
        {
            try
            {
                switch (engine.Parse(text))
                {
                    case [CreateSource create]:
                        return new SourceProperties(create.Properties).Topic;
                    case [CreateAs create]:
                        return QueryCreation.GetSinkTopic(create, engine.Settings);
                    case [CreateView create]:
                        return new ViewProperties(create).GetSinkTopic(engine.Settings);
                    case [(CreateType or SetProperty) and var statement]:
                        engine.Execute(statement);
                        return null;
                    default:
                        return null;
                }
            }
            catch (SqlException)
            {
                return null;
            }
        }
    }
}
