using Milena.Sql.Execution;

namespace Milena.Sql.Testing;

/// <summary>Validates statements without a broker, to find errors before a server runs any of them.</summary>
public static class DryRun
{
    /// <summary>
    /// Runs the statements in order against empty topics and an empty schema registry. A failed statement does not stop
    /// later ones.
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
