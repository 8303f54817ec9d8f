using Milena.Support;
using YamlDotNet.RepresentationModel;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Where a secured node gets its settings. The first four differ in how nodes log in to each other.</summary>
public enum SecuredSetup
{
    /// <summary>Nodes use <c>milena.cluster-tls</c>.</summary>
    SecureInit,

    /// <summary>Nodes use a password with TLS. The file has a controller listener without a login.</summary>
    ServerProperties,

    /// <summary>Nodes use their certificates, and brokers have a listener of their own.</summary>
    ImageVariables,

    /// <summary>Nodes use a password, and no port has TLS. The services run in a child process.</summary>
    HelmChart,

    /// <summary>The broker of <see cref="SecureInit"/> has no other role. A second process runs the services.</summary>
    WithoutBroker,
}

/// <summary>
/// Builds the command that starts a secured broker. Every setup has the certificate and the administrator that
/// <c>milena secure init</c> has left in the node's folder. Only that command's own file has settings for HTTP.
/// </summary>
internal static class SecuredStart
{
    public const string NodeLogin =
        "PlainLoginModule required username=node password=0123456789abcdef0123456789abcdef;";

    private const string InitFile = "node-1.properties";

    private static readonly string[] KafkaSettings =
    [
        "process.roles=broker,controller",
        "ssl.keystore.location=node-1.pem",
        "ssl.truststore.location=ca.pem",
        "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin;User:node;User:CN=127.0.0.1;Service:connect;Service:sql",
    ];

    /// <summary>Also sets the node's variables.</summary>
    /// <param name="secondPort">For the second listener of a setup that has one.</param>
    public static string[] CreateCommand(SecuredSetup setup, NodeProcess node, int secondPort)
    {
        if (setup is SecuredSetup.SecureInit or SecuredSetup.WithoutBroker)
        {
            return [NodeProcess.Program, "start", "--config", InitFile, "--set", $"listeners=CLIENTS://{node.Address}"];
        }

        var administrator = File.ReadLines(Path.Combine(node.WorkingDirectory, InitFile))
            .Single(line => line.StartsWith("milena.add-scram=", StringComparison.Ordinal));
        node.Variables["MILENA_ADD_SCRAM"] = administrator.Split('=', 2)[1];
        return setup switch
        {
            SecuredSetup.ServerProperties => WriteServerProperties(node, secondPort),
            SecuredSetup.ImageVariables => SetImageVariables(node, secondPort),
            _ => RenderChart(node),
        };
    }

    private static string[] WriteServerProperties(NodeProcess node, int controllerPort)
    {
        string[] settings =
        [
            .. KafkaSettings,
            $"listeners=SASL_SSL://{node.Address},CONTROLLER://{node.Host}:{controllerPort}",
            "listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
            "controller.listener.names=CONTROLLER",
            "security.inter.broker.protocol=SASL_SSL",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            $"listener.name.sasl_ssl.plain.sasl.jaas.config={NodeLogin}",
        ];
        File.WriteAllLines(Path.Combine(node.WorkingDirectory, "server.properties"), settings);
        return [NodeProcess.Program, "start", "--config", "server.properties"];
    }

    private static string[] SetImageVariables(NodeProcess node, int brokersPort)
    {
        string[] settings =
        [
            .. KafkaSettings,
            $"listeners=BROKERS://{node.Host}:{brokersPort},CLIENTS://{node.Address}",
            "listener.security.protocol.map=BROKERS:SSL,CLIENTS:SASL_SSL",
            "inter.broker.listener.name=BROKERS",
            "listener.name.brokers.ssl.client.auth=required",
        ];
        foreach (var setting in settings.Select(setting => setting.Split('=', 2)))
        {
            node.Variables[$"KAFKA_{setting[0].Replace('.', '_').ToUpperInvariant()}"] = setting[1];
        }

        return ["bash", Checkout.PathOf("deploy", "image", "run")];
    }

    /// <summary>The command of the chart's first pod. Later arguments replace its addresses and its volume.</summary>
    private static string[] RenderChart(NodeProcess node)
    {
        var chart = Checkout.PathOf("deploy", "helm");
        var rendered = ExternalProgram.Run(
            "helm", "template", "streams", chart, "-f", $"{chart}/values-logins.yaml", "-s", "templates/nodes.yaml",
            "--set", @"settings.milena\.services\.child-process=true");
        var yaml = new YamlStream();
        yaml.Load(new StringReader(rendered.EnsureSuccess()));
        var container = yaml.Documents[0].RootNode["spec"]["template"]["spec"]["containers"][0];
        var variables = ((YamlSequenceNode)container["env"]).Cast<YamlMappingNode>();
        foreach (var variable in variables.Where(variable => variable.Children.ContainsKey("value")))
        {
            node.Variables[$"{variable["name"]}"] = $"{variable["value"]}";
        }

        node.Variables["HOSTNAME"] = "streams-nodes-0";
        node.Variables["KAFKA_SASL_JAAS_CONFIG"] = NodeLogin;
        var words = ((YamlSequenceNode)container["command"]).Concat((YamlSequenceNode)container["args"]);
        return
        [
            .. words.Select(word => $"{word}".Replace("/opt/milena/milena", "milena", StringComparison.Ordinal)),
            "--data", "data",
            "--set", $"listeners=SASL_PLAINTEXT://{node.Address}",
            "--set", $"advertised.listeners=SASL_PLAINTEXT://{node.Address}",
        ];
    }
}
