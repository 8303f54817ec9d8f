using System.Globalization;
using System.Text.Json.Nodes;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Runs the services of a compose file, which is parsed with <c>docker-compose config</c>.</summary>
internal static class ComposeFile
{
    /// <summary>Runs the setup services that others wait for to completion, then starts the other services.</summary>
    /// <param name="addsOpenListeners">Whether each service gets <c>MILENA_ALLOW_OPEN_LISTENERS</c>.</param>
    /// <returns>The running containers, keyed by service name.</returns>
    public static Dictionary<string, RunningProgram> Up(ContainerHost host, string path, bool addsOpenListeners)
    {
        var services = Read(path);
        foreach (var (name, service) in services)
        {
            host.Connect(name);
            if (addsOpenListeners)
            {
                service!["environment"]!["MILENA_ALLOW_OPEN_LISTENERS"] = "true";
            }

            foreach (var port in service!["ports"]?.AsArray() ?? [])
            {
                host.Publish(
                    int.Parse((string)port!["published"]!, CultureInfo.InvariantCulture), name, (int)port["target"]!);
            }
        }

        var setupServices = services.SelectMany(service => service.Value!["depends_on"]?.AsObject() ?? [])
            .Where(need => (string?)need.Value!["condition"] == "service_completed_successfully")
            .Select(need => need.Key)
            .Distinct()
            .ToList();
        setupServices.ForEach(name => RunToCompletion(host, path, name));
        return services.Where(service => !setupServices.Contains(service.Key))
            .ToDictionary(
                service => service.Key, service => host.Start(CreateContainerSpec(host, service.Key, service.Value!)));
    }

    /// <summary>Runs one service to its end.</summary>
    public static void RunToCompletion(ContainerHost host, string path, string service)
    {
        var container = host.Start(CreateContainerSpec(host, service, Read(path)[service]!));
        Assert.True(container.WaitForExit() == 0, container.Text);
    }

    public static JsonObject Read(string path)
    {
        DeploymentTools.SkipIfMissing("docker-compose");
        // Kafka's examples read their image name from IMAGE. The output of "config" is itself a compose file, so it
        // escapes $ as $$.
        var json = Clients.Run(
            "env", null, ["IMAGE=milena", "docker-compose", "-f", path, "config", "--format", "json"]);
        return JsonNode.Parse(json.Replace("$$", "$", StringComparison.Ordinal))!["services"]!.AsObject();
    }

    private static ContainerSpec CreateContainerSpec(ContainerHost host, string name, JsonNode service)
    {
        string[] command = [.. WordsOf(service["entrypoint"]), .. WordsOf(service["command"])];
        return new ContainerSpec(name)
        {
            Command = command.Length > 0 ? command : null,
            User = (string?)service["user"],
            Variables = (service["environment"]?.AsObject() ?? [])
                .ToDictionary(pair => pair.Key, pair => (string)pair.Value!),
            Mounts = [.. (service["volumes"]?.AsArray() ?? []).Select(volume => CreateMount(host, volume!))],
        };
    }

    private static Mount CreateMount(ContainerHost host, JsonNode volume)
    {
        var isNamedVolume = (string?)volume["type"] == "volume";
        var source = (string)volume["source"]!;
        var target = (string)volume["target"]!;
        return isNamedVolume ? host.Volume(source, target) : new Mount(source, target, IsReadOnly: true);
    }

    private static IEnumerable<string> WordsOf(JsonNode? words) => words?.AsArray().GetValues<string>() ?? [];
}
