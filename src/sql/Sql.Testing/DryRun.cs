using Milena.Sql.Execution;

namespace Milena.Sql.Testing;

/// <summary>Tries statements without a broker, to find their mistakes before a server runs any of them.</summary>
public static class DryRun
{
    /// <summary>
    /// Runs the statements in order, on empty topics and an empty registry. One that fails does not stop the others.
    /// </summary>
    /// <param name="topics">The topics that exist, with their numbers of partitions.</param>
    /// <returns>For each statement its error, or null.</returns>
    public static IReadOnlyList<string?> Run(IReadOnlyDictionary<string, int> topics, IReadOnlyList<string> statements)
    {
        using var host = new TestHost();
        foreach (var (topic, partitions) in topics)
        {
            host.CreateTopic(topic, partitions);
        }

        var engine = host.CreateEngine();
        return [.. statements.Select(RunAndReturnError)];

        string? RunAndReturnError(string text)
        {
            try
            {
                foreach (var statement in engine.Parse(text))
                {
                    engine.Execute(statement);
                }

                return null;
            }
            catch (SqlException e)
            {
                return e.Message;
            }
        }
    }
}
