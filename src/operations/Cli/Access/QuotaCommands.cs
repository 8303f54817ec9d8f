using System.CommandLine;
using System.Globalization;
using Milena.Client;
using Milena.Operations.Access;

namespace Milena.Cli.Access;

/// <summary><c>milena quota</c>: rate limits for users, clients and addresses.</summary>
internal static class QuotaCommands
{
    private const string QuotaNamesHelp = """
        Quotas of users and clients, on each broker and per second:
          producer_byte_rate        bytes that they write
          consumer_byte_rate        bytes that they read
          request_percentage        percent of one processor for their requests
          controller_mutation_rate  partitions that they create and delete
        Quota of an address:
          connection_creation_rate  new connections
        """;

    public static Command Create() => new("quota") { CreateListCommand(), CreateSetCommand(), CreateResetCommand() };

    private static ClusterCommand CreateListCommand()
    {
        var entity = new EntityOptions();
        return new ClusterCommand("list", "list quotas", async session =>
        {
            session.Output.WriteRows(
                await session.Admin.ListQuotasAsync(entity.ReadEntity(session)).ConfigureAwait(false),
                "There are no such quotas.",
                new("user", quota => quota.Entity.User),
                new("client id", quota => quota.Entity.ClientId),
                new("ip", quota => quota.Entity.Ip),
                new("quota", quota => quota.Name),
                new("value", quota => quota.Value.ToString(CultureInfo.InvariantCulture)));
        }) { entity.All };
    }

    private static ClusterCommand CreateSetCommand()
    {
        var entity = new EntityOptions();
        var quotas = new Argument<string[]>("QUOTA=NUMBER") { Arity = ArgumentArity.OneOrMore };
        return new ClusterCommand("set", "limit a user, a client or an address", async session =>
        {
            var values = Options.ParseAssignments(session.Get(quotas))
                .ToDictionary(quota => quota.Key, quota => (double?)ParseQuotaValue(quota.Key, quota.Value));
            var owner = GetRequiredEntity(entity, session);
            await session.Admin.AlterQuotasAsync(owner, values).ConfigureAwait(false);
            session.Warn(AccessAdministration.WarningsFor(owner));
            var assignments = values.Select(
                quota => string.Create(CultureInfo.InvariantCulture, $"{quota.Key}={quota.Value}"));
            session.Output.WriteResult(
                $"Set {string.Join(", ", assignments)} for {FormatEntity(owner)}.", ("changed", values.Keys));
        }, QuotaNamesHelp) { entity.All, quotas };
    }

    private static ClusterCommand CreateResetCommand()
    {
        var entity = new EntityOptions();
        var quotas = new Argument<string[]>("QUOTA") { Arity = ArgumentArity.OneOrMore };
        return new ClusterCommand("reset", "take quotas back", async session =>
        {
            var owner = GetRequiredEntity(entity, session);
            await session.Admin.AlterQuotasAsync(
                owner,
                session.Get(quotas).Distinct().ToDictionary(quota => quota, _ => (double?)null)).ConfigureAwait(false);
            session.Output.WriteResult(
                $"Reset {string.Join(", ", session.Get(quotas))} for {FormatEntity(owner)}.",
                ("changed", session.Get(quotas)));
        }) { entity.All, quotas };
    }

    private static QuotaEntity GetRequiredEntity(EntityOptions entity, Session session) =>
        entity.ReadEntity(session)
        ?? throw new CommandException("Say whose quota it is: --user, --client-id, both, or --ip.");

    private static string FormatEntity(QuotaEntity entity)
    {
        (string Noun, string? Name)[] parts =
            [("user", entity.User), ("client id", entity.ClientId), ("address", entity.Ip)];
        var named = parts.Where(part => part.Name is not null).Select(part => $"{part.Noun} {part.Name}");
        return string.Join(" with ", named);
    }

    private static double ParseQuotaValue(string quota, string text)
    {
        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            throw new CommandException($"A number is expected for {quota}, not '{text}'.");
        }

        return number;
    }

    /// <summary>The options that select a quota entity: a user, a client id or an IP address.</summary>
    private sealed class EntityOptions
    {
        private readonly Option<string?> _user = CreateEntityOption("--user", "USER", "users");
        private readonly Option<string?> _clientId = CreateEntityOption("--client-id", "ID", "client ids");
        private readonly Option<string?> _ip = CreateEntityOption("--ip", "ADDRESS", "addresses");

        public IReadOnlyList<Option> All => [_user, _clientId, _ip];

        /// <returns>Null if none of the options is given.</returns>
        public QuotaEntity? ReadEntity(Session session)
        {
            var entity = AccessAdministration.EntityOf(session.Get(_user), session.Get(_clientId), session.Get(_ip));
            return entity == new QuotaEntity() ? null : entity;
        }

        private static Option<string?> CreateEntityOption(string name, string helpName, string pluralNoun) =>
            new(name)
            {
                HelpName = helpName,
                Description = $"'{AccessAdministration.Default}': all {pluralNoun} without a quota of their own",
            };
    }
}
