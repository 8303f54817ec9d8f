using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Testing;

/// <summary>
/// Determines the topics of the streams and tables that statements create, without running the statements.
/// </summary>
public static class StatementTopics
{
    /// <summary>
    /// Finds the topic for each statement. No topics, schemas or functions have to exist, so this also works for
    /// statements that <see cref="DryRun"/> cannot run.
    /// </summary>
    /// <param name="settings">The server's settings.</param>
    /// <param name="statements">
    /// The statements in execution order. CREATE TYPE and SET affect the statements that follow them.
    /// </param>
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
