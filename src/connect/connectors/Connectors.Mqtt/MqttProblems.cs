using Milena.Connect.Api;

namespace Milena.Connectors.Mqtt;

/// <summary>Tries settings, for the answer to a user's configuration.</summary>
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
