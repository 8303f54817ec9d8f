using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Where a secured node gets its settings.</summary>
public enum SecuredSetup
{
    SecureInit,
    ServerProperties,
    ImageVariables,
    HelmChart,
}

/// <summary>
/// Builds the command that starts a secured node. Every setup has the certificate and the administrator that
/// <c>milena secure init</c> has left in the node's folder. Only that command's own file has settings for HTTP.
/// </summary>
internal static class SecuredStart
{
    private const string InitFile = "node-1.properties";

    private static readonly string[] Credentials =
    [
        "ssl.keystore.location=node-1.pem",
        "ssl.truststore.location=ca.pem",
        "sasl.jaas.config=PlainLoginModule required username=node password=0123456789abcdef0123456789abcdef;",
        "security.inter.broker.protocol=SASL_SSL",
    ];

    private static readonly string[] KafkaSettings =
    [
        "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin;User:node;Service:connect;Service:sql",
    ];

    /// <summary>Also sets the node's variables.</summary>
    public static string[] CreateCommand(SecuredSetup setup, NodeProcess node)
    {
        string[] start = [NodeProcess.Program, "start"];
        if (setup == SecuredSetup.SecureInit)
        {
            return [.. start, "--config", InitFile, "--set", $"listeners=CLIENTS://{node.Address}"];
        }

        var administrator = File.ReadLines(Path.Combine(node.WorkingDirectory, InitFile))
            .Single(line => line.StartsWith("milena.add-scram=", StringComparison.Ordinal));
        node.Variables["MILENA_ADD_SCRAM"] = administrator.Split('=', 2)[1];
        string[] own = [.. Credentials, $"listeners=SASL_SSL://{node.Address}"];
        if (setup == SecuredSetup.ServerProperties)
        {
            File.WriteAllLines(Path.Combine(node.WorkingDirectory, "server.properties"), [.. KafkaSettings, .. own]);
            return [.. start, "--config", "server.properties"];
        }

        if (setup == SecuredSetup.HelmChart)
        {
            return [.. start, .. RenderChartArguments(), .. own.Select(setting => $"--set={setting}")];
        }

        foreach (var setting in KafkaSettings.Concat(own).Select(setting => setting.Split('=', 2)))
        {
            node.Variables[$"KAFKA_{setting[0].Replace('.', '_').ToUpperInvariant()}"] = setting[1];
        }

        return ["bash", Checkout.PathOf("deploy", "image", "run")];
    }

    private static IEnumerable<string> RenderChartArguments()
    {
        var chart = Checkout.PathOf("deploy", "helm");
        var rendered = ExternalProgram.Run("helm", "template", "streams", chart, "-f", $"{chart}/values-logins.yaml");
        return Regex.Matches(rendered.EnsureSuccess(), "- \"(--set=.*)\"").Select(match => match.Groups[1].Value);
    }
}
