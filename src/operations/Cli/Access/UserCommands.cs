using System.CommandLine;
using Milena.Client;
using Milena.Model;
using Milena.TextFiles;

namespace Milena.Cli.Access;

/// <summary><c>milena user</c>: users that log in with a password (SCRAM).</summary>
internal static class UserCommands
{
    public static Command Create() => new("user") { List(), Set(), Delete() };

    private static ClusterCommand List() => new("list", "list users and how they can log in", async session =>
    {
        var users = await session.Admin.DescribeScramUsersAsync().ConfigureAwait(false);
        session.Output.Rows(
            [.. users.OrderBy(user => user.Key, StringComparer.Ordinal)],
            "There are no users. Try: milena user set NAME",
            new("user", user => user.Key),
            new("mechanisms", user => user.Value.Select(credential => NameOf(credential.Mechanism))));
    });

    private static ClusterCommand Set()
    {
        var name = new Argument<string>("USER");
        var file = new Option<string?>("--password-file")
        {
            HelpName = "FILE",
            Description = "its first line is the password; without it, the command asks"
        };
        var mechanism = Mechanism();
        return new ClusterCommand("set", "add a user, or change its password", async session =>
        {
            var password = session.Get(file) is { } path ? ReadFirstLine(path) : Ask(session);
            if (string.IsNullOrEmpty(password))
            {
                throw new CommandException("The password is empty. Nothing was changed.");
            }

            foreach (var one in MechanismsOf(session.Get(mechanism)))
            {
                await session.Admin.SetScramPasswordAsync(session.Get(name), password, one).ConfigureAwait(false);
            }

            session.Output.Done($"The user {session.Get(name)} can log in.", ("user", session.Get(name)));
        }, "The password is hashed here, and never sent.") { name, file, mechanism };
    }

    private static ClusterCommand Delete()
    {
        var (name, yes) = (new Argument<string>("USER"), Options.Yes());
        return new ClusterCommand("delete", "delete a user", async session =>
        {
            var user = session.Get(name);
            var users = await session.Admin.DescribeScramUsersAsync().ConfigureAwait(false);
            if (!users.TryGetValue(user, out var credentials))
            {
                throw new CommandException($"There is no user '{user}'. 'milena user list' shows them.", ExitCodes.Failure);
            }

            string?[] warnings =
            [
                await IsSuperAsync(session.Admin, user).ConfigureAwait(false) ? $"{user} is one of super.users, which may do everything." : null,
                users.Count == 1
                    ? "It is the last user with a password: a cluster without any makes that of milena.add-scram again, "
                        + "where its nodes have this setting."
                    : null,
            ];
            var warning = string.Concat(warnings.OfType<string>().Select(text => $"{text} "));
            if (session.Get(yes) && warning.Length > 0)
            {
                session.Terminal.Errors.WriteLine($"milena: {warning.TrimEnd()}");
            }

            session.Confirm(yes, $"{warning}The user {user} will not be able to log in any more.");
            foreach (var credential in credentials)
            {
                await session.Admin.DeleteScramPasswordAsync(user, credential.Mechanism).ConfigureAwait(false);
            }

            session.Output.Done(
                $"Deleted the user {user}. Connections that it has open go on until they end, or have to log in again (connections.max.reauth.ms).",
                ("user", user));
        }, "Its rules and quotas stay.") { name, yes };
    }

    /// <returns>Also false if this user may not read the broker's settings.</returns>
    private static async Task<bool> IsSuperAsync(AdminClient admin, string user)
    {
        const string setting = "super.users";
        try
        {
            var broker = ConfigResource.Broker((await admin.DescribeClusterAsync().ConfigureAwait(false)).Brokers[0].Id);
            var described = await admin.DescribeConfigsAsync([broker], [setting]).ConfigureAwait(false);
            return described[broker].GetValueOrDefault(setting)?.Value?.Split(';', StringSplitOptions.TrimEntries).Contains($"User:{user}") == true;
        }
        catch (ClientException e) when (e.Code == ErrorCode.ClusterAuthorizationFailed)
        {
            return false;
        }
    }

    private static Option<string?> Mechanism()
    {
        var mechanism = new Option<string?>("--mechanism") { HelpName = "NAME", Description = "SCRAM-SHA-256 or SCRAM-SHA-512  (default: both)" };
        mechanism.CompletionSources.Add(NameOf(ScramMechanism.Sha256), NameOf(ScramMechanism.Sha512));
        return mechanism;
    }

    private static IReadOnlyList<ScramMechanism> MechanismsOf(string? name)
    {
        ScramMechanism[] all = [ScramMechanism.Sha256, ScramMechanism.Sha512];
        return name is null ? all
            : all.Where(mechanism => NameOf(mechanism).Equals(name, StringComparison.OrdinalIgnoreCase)).ToList() is { Count: > 0 } found ? found
            : throw new CommandException($"--mechanism is SCRAM-SHA-256 or SCRAM-SHA-512, not '{name}'.");
    }

    private static string NameOf(ScramMechanism mechanism) => mechanism switch
    {
        ScramMechanism.Sha256 => "SCRAM-SHA-256",
        ScramMechanism.Sha512 => "SCRAM-SHA-512",
        _ => "unknown",
    };

    private static string? Ask(Session session)
    {
        if ((session.Terminal.ReadSecret ?? session.Terminal.ReadLine) is not { } readLine)
        {
            throw new CommandException("A password is needed: name a file with --password-file.");
        }

        session.Terminal.Errors.Write("Password: ");
        return readLine();
    }

    /// <summary>Never guesses the encoding: the user could not log in with a password that was guessed wrong.</summary>
    private static string? ReadFirstLine(string path) => UserFiles.Read(path, bytes =>
    {
        using var lines = new UnicodeLines(new MemoryStream(bytes));
        return lines.ReadLine();
    });
}
