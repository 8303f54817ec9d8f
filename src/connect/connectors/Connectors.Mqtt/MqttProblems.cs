using Milena.Connect.Api;

namespace Milena.Connectors.Mqtt;

/// <summary>Validates settings by reading them, and collects the problems for the user.</summary>
internal static class MqttProblems
{
    public static IReadOnlyList<ConfigProblem> Find(params IReadOnlyList<(string Setting, Action Read)> parts)
    {
        var problems = new List<ConfigProblem>();
        foreach (var (setting, read) in parts)
        {
            try
            {
                read();
            }
            catch (ConfigException e)
            {
                problems.Add(new ConfigProblem(setting, e.Message));
            }
        }

        return problems;
    }
}
