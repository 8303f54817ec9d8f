using System.CommandLine;
using Milena.Host.Configuration;
using Milena.Wire;

namespace Milena.Host.Commands.Secure;

/// <summary>
/// Replaces the password that nodes log in with, in three steps between which they accept each other's passwords.
/// </summary>
public sealed class SecureChangePasswordCommand : ICommand
{
    private const string StepOption = "--step";
    private const string DropStep = "drop";

    /// <param name="Key">The setting that has the login.</param>
    private sealed record NodeFile(string Name, PropertiesText Settings, string Key, NodePassword Login);

    public string Name => "secure change-password";

    public string Summary => "replace the password that the nodes of a closed cluster share, while they run";

    public string Help => """
        FOLDER --step accept|use|drop

        Replaces the password of the user node in each node-N.properties of a folder that milena secure init has written.
        No node restarts. Take the steps in this order. Each can be repeated, and says what to copy.
        To see when the next is due, run milena doctor.

          --step accept   create a new password, which the nodes accept besides the old one
          --step use      let the nodes send the new password
          --step drop     stop accepting the old password

        For the passwords of users, see milena user set.
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues(StepOption);

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var folder = new SecuredFolder(options.TheWord("FOLDER"));
        var step = options.Get(StepOption);
        var nodes = folder.ListNodeFiles("properties").ConvertAll(file => ReadNodeFile(folder, file));
        var logins = nodes.ConvertAll(node => node.Login);
        RequireSharedPassword(nodes);
        var login = step switch
        {
            NodePassword.AcceptStep => AcceptNewPassword(logins),
            NodePassword.UseStep => UseNewPassword(logins),
            DropStep => DropOldPassword(logins),
            _ => throw new StartupException($"{StepOption} takes accept, use or drop, not '{step}'."),
        };
        var jaasConfig = (login with { Reloads = true }).ToJaasConfig();
        await folder.WriteSecretsAsync(
            nodes.Select(node => (node.Name, node.Settings.With(node.Key, jaasConfig).Text)));
        foreach (var node in nodes)
        {
            await terminal.Output.WriteLineAsync($"{folder.PathOf(node.Name)} {DescribeLogin(login)}.");
        }

        await terminal.Output.WriteLineAsync($"""

            Copy each to its node, or only its line {nodes[0].Key}. The node takes it without a restart.
            {DescribeCheck(login)}
            """);
        return ExitCodes.Success;
    }

    private static NodeFile ReadNodeFile(SecuredFolder folder, string name)
    {
        var settings = folder.ReadProperties(name);
        var key = BrokerSecurity.NamePlainSetting(settings.Values.GetValueOrDefault("inter.broker.listener.name", ""));
        var usesPlain = settings.Values.GetValueOrDefault("sasl.mechanism.inter.broker.protocol") == "PLAIN";
        var jaasConfig = settings.Values.GetValueOrDefault(key, "");
        if (!usesPlain || NodePassword.Parse(jaasConfig) is not { } login)
        {
            throw folder.Unusable(name, "it has no PLAIN login for the inter-broker listener.");
        }

        var hasOtherOptions = SaslOptions.OptionsOf(jaasConfig).Keys.Except(NodePassword.Options).Any();
        if (hasOtherOptions || jaasConfig.Contains("${", StringComparison.Ordinal))
        {
            throw folder.Unusable(name, $"{key} has other users, or takes its password from a config provider.");
        }

        return new NodeFile(name, settings, key, login);
    }

    /// <summary>A step that was interrupted leaves files one step apart, and those accept each other too.</summary>
    private static void RequireSharedPassword(List<NodeFile> nodes)
    {
        var first = nodes[0];
        var other = nodes.Find(
            node => node.Login.User != first.Login.User || !first.Login.Accepted.Contains(node.Login.Password));
        if (other is not null)
        {
            throw new StartupException(
                $"{first.Name} and {other.Name} have different logins, and nothing was changed. "
                    + $"Give {other.Key} the value that the running nodes have.");
        }
    }

    private static NodePassword AcceptNewPassword(List<NodePassword> logins)
    {
        if (logins.Exists(login => login.Step == NodePassword.UseStep))
        {
            throw new StartupException(
                $"The last change of the password is not finished: go on with {StepOption} use or {StepOption} drop.");
        }

        return logins.Find(login => login.Step == NodePassword.AcceptStep)
            ?? logins[0] with { Next = SecuredCluster.GeneratePassword() };
    }

    private static NodePassword UseNewPassword(List<NodePassword> logins)
    {
        if (logins.Exists(login => login.Step is null))
        {
            throw new StartupException($"Not all nodes accept a new password: begin with {StepOption} accept.");
        }

        return logins.Find(login => login.Step == NodePassword.UseStep)
            ?? new NodePassword(logins[0].User, logins[0].Next!) { Previous = logins[0].Password };
    }

    private static NodePassword DropOldPassword(List<NodePassword> logins)
    {
        if (logins.Exists(login => login.Step == NodePassword.AcceptStep))
        {
            throw new StartupException($"The nodes still send the old password: take {StepOption} use first.");
        }

        return logins[0] with { Previous = null };
    }

    private static string DescribeLogin(NodePassword login) => login.Step switch
    {
        NodePassword.AcceptStep => "accepts both passwords, and sends the old one",
        NodePassword.UseStep => "accepts both passwords, and sends the new one",
        _ => "has one password",
    };

    private static string DescribeCheck(NodePassword login) => login.Step switch
    {
        NodePassword.AcceptStep =>
            $"Check: milena doctor says that all brokers accept both. Then take {StepOption} use.",
        NodePassword.UseStep =>
            $"Check: milena doctor says that all brokers send the new one. Then take {StepOption} drop.",
        _ => "Check: milena doctor no longer says that the password is being changed.",
    };
}
