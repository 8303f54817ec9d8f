using System.CommandLine;
using Milena.Client;
using Milena.Operations.Access;
using Milena.Platform.Text;

namespace Milena.Cli.Access;

/// <summary><c>milena user</c>: users that log in with a password (SCRAM).</summary>
internal static class UserCommands
{
    public static Command Create() => new("user") { CreateListCommand(), CreateSetCommand(), CreateDeleteCommand() };

    private static ClusterCommand CreateListCommand() =>
        new("list", "list users and how they can authenticate", async session =>
        {
            var users = await session.Admin.DescribeScramUsersAsync().ConfigureAwait(false);
            session.Output.WriteRows(
                [.. users.OrderBy(user => user.Key, StringComparer.Ordinal)],
                "There are no users. Try: milena user set NAME",
                new("user", user => user.Key),
                new("mechanisms", user =>
                    user.Value.Select(credential => AccessAdministration.NameOf(credential.Mechanism))));
        });

    private static ClusterCommand CreateSetCommand()
    {
        var name = new Argument<string>("USER");
        var file = new Option<string?>("--password-file")
        {
            HelpName = "FILE",
            Description = "its first line is the password; without it, the command asks"
        };
        var mechanism = CreateMechanismOption();
        return new ClusterCommand("set", "add a user, or change its password", async session =>
        {
            var password = session.Get(file) is { } path ? ReadFirstLine(path) : PromptForPassword(session);
            if (string.IsNullOrEmpty(password))
            {
                throw new CommandException("The password is empty. Nothing was changed.");
            }

            await session.Admin.SetPasswordAsync(session.Get(name), password, ParseMechanisms(session.Get(mechanism)))
                .ConfigureAwait(false);
            session.Output.WriteResult($"The user {session.Get(name)} can authenticate.", ("user", session.Get(name)));
        }, "The password is hashed here, and never sent.") { name, file, mechanism };
    }

    private static ClusterCommand CreateDeleteCommand()
    {
        var name = new Argument<string>("USER");
        var yes = Options.Yes();
        return new ClusterCommand("delete", "delete a user", async session =>
        {
            var user = session.Get(name);
            var warnings = await session.Admin.WarnOfDeletingAsync(user).ConfigureAwait(false)
                ?? throw new CommandException(
                    $"There is no user '{user}'. 'milena user list' shows them.", ExitCodes.Failure);
            if (session.Get(yes))
            {
                // Without --yes, the warnings are part of the confirmation prompt.
                session.Warn(warnings);
            }

            session.Confirm(
                yes, string.Join(' ', [.. warnings, $"The user {user} will lose its passwords and its ACLs."]));
            await session.Admin.DeleteUserAsync(user).ConfigureAwait(false);
            session.Output.WriteResult($"Deleted the user {user} and its ACLs.", ("user", user));
        }, "Its ACLs, delegation tokens and connections end with it. Its quotas stay.") { name, yes };
    }

    private static Option<string?> CreateMechanismOption()
    {
        var mechanism = new Option<string?>("--mechanism")
        {
            HelpName = "NAME",
            Description = "SCRAM-SHA-256 or SCRAM-SHA-512  (default: both)",
        };
        mechanism.UsuallyOneOf([.. AccessAdministration.Mechanisms.Select(AccessAdministration.NameOf)]);
        return mechanism;
    }

    /// <returns>Null, meaning all mechanisms, if no name is given.</returns>
    private static List<ScramMechanism>? ParseMechanisms(string? name)
    {
        if (name is null)
        {
            return null;
        }

        var mechanisms = AccessAdministration.Mechanisms
            .Where(mechanism => AccessAdministration.NameOf(mechanism).Equals(name, StringComparison.OrdinalIgnoreCase))
            .ToList();
        if (mechanisms.Count == 0)
        {
            throw new CommandException($"--mechanism is SCRAM-SHA-256 or SCRAM-SHA-512, not '{name}'.");
        }

        return mechanisms;
    }

    private static string? PromptForPassword(Session session)
    {
        var readLine = session.Terminal.ReadSecret ?? session.Terminal.ReadLine;
        if (readLine is null)
        {
            throw new CommandException("A password is needed: name a file with --password-file.");
        }

        session.Terminal.Errors.Write("Password: ");
        return readLine();
    }

    private static string? ReadFirstLine(string path) =>
        UserFiles.Read(path, bytes => new StringReader(TextFile.Decode(bytes)).ReadLine());
}
