using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Catalogs;

/// <summary>
/// Tests psql, pg_dump, pgcli, Active Record and Sequelize. Nightly runs add current versions to the tools that Debian
/// packages. The <c>isCurrent</c> parameter selects the current PostgreSQL tools instead of Debian's.
/// </summary>
[Trait("Set", "Full")]
[Collection(CatalogInTest.Collection)]
public sealed class PostgresToolTests(CatalogInTest catalog, RealPostgres real)
{
    private string Address => $"postgresql://alice@127.0.0.1:{catalog.Port}/milena";

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Psql_runs_every_describe_command(bool isCurrent)
    {
        const string Commands =
            "d dA dAc dAf dAo dAp da db dc dconfig dC dd dD ddp dE des det deu dew df dfa dfn dfp dft dfw dF dFd dFp dFt dg di dl "
            + "dL dm dn do dO dp dP dPi dPt dPn drds dRp dRs ds dt dT du dv dx dX dy l";
        string[] nightlyEndings = TestProfile.IsNightly ? ["+", "S", "S+", " users", "+ *s"] : [];
        string[] endings = ["S+ users*", "", .. nightlyEndings];
        var script = Commands.Split(' ').Concat(isCurrent ? ["drg", "z"] : [])
            .SelectMany(command => endings.Select(ending => command + ending))
            .Concat(["d+ orders", "d+ topics.users", "d+ pg_class", "d+ pg_roles", "dv+", "sv orders", "df lpad", "z"]);
        var output = await PostgresInTest.RunAsync(
            string.Concat(script.Select(command => $"\\{command}\n")),
            FindProgramOrSkip("psql", isCurrent),
            "-XA",
            Address);
        Assert.DoesNotContain(output.Split('\n'), line => line.Contains("ERROR", StringComparison.Ordinal));
        Assert.Contains("\"users_pkey\" PRIMARY KEY, btree (id)", output, StringComparison.Ordinal);
        Assert.Contains("Stream on the topic orders (JSON)", output, StringComparison.Ordinal);
        Assert.Contains("primary key, btree, for table \"public.users\"", output, StringComparison.Ordinal);
        Assert.Contains("pg_catalog|lpad|text|text, integer|func", output, StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData(false, "--no-sync")]
    [InlineData(false, "--column-inserts")]
    [InlineData(true, "--no-sync")]
    [InlineData(true, "--statistics")]
    public async Task A_dump_loads_into_PostgreSQL_with_the_same_rows(bool isCurrent, string option)
    {
        var dump = await PostgresInTest.RunAsync(
            "", FindProgramOrSkip("pg_dump", isCurrent), option, $"postgresql://postgres@127.0.0.1:{catalog.Port}");
        using var newer = isCurrent
            ? new PostgreSqlServer(Path.Combine(ServerProcess.FindInstalled("postgresql")!, "bin"))
            : null;
        var port = newer?.Port ?? real.Port;
        var database = $"dump_{Guid.NewGuid():N}";
        await PostgresInTest.PsqlAsync(port, $"CREATE DATABASE {database};");
        Task<string> RunAsync(string script, string address) =>
            PostgresInTest.RunAsync(
                script, FindProgramOrSkip("psql", isCurrent), "-XqAt", "-v", "ON_ERROR_STOP=1", address);

        var copy = $"postgresql://postgres@127.0.0.1:{port}/{database}";
        Assert.DoesNotContain("ERROR", await RunAsync(dump, copy), StringComparison.Ordinal);
        const string Content = """
            SELECT * FROM orders ORDER BY id; SELECT * FROM users;
            SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'users'::regclass AND contype = 'p';
            SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attnum > 0 ORDER BY attnum;
            """;
        var loaded = await RunAsync(Content, copy);
        Assert.Contains("1|Ann|annie\nPRIMARY KEY (id)", loaded, StringComparison.Ordinal);
        Assert.Equal(await RunAsync(Content, Address), loaded);
    }

    [SkippableFact]
    public async Task Pgcli_completes_names_and_describes_a_table()
    {
        var folder = ServerProcess.FindInstalled("pgcli");
        Skip.If(folder is null, "TEST_SERVERS has no pgcli; the nightly .ci/run installs it");
        const string Program = """
            import sys
            from pgcli.completion_refresher import CompletionRefresher
            from pgcli.pgcompleter import PGCompleter
            from pgcli.pgexecute import PGExecute
            from pgspecial.main import PGSpecial
            from prompt_toolkit.document import Document
            db, completer = PGExecute("milena", "alice", "", "127.0.0.1", sys.argv[1]), PGCompleter()
            for refresh in CompletionRefresher.refreshers.values(): refresh(completer, db)
            for text in "SELECT * FROM use", "SELECT * FROM orders WHERE cit":
                print(next(iter(completer.get_completions(Document(text), None))).text)
            for _, rows, *_ in db.run(r"\d+ users", PGSpecial()): print([row[0] for row in rows])
            """;
        Assert.Equal(
            "users\ncity\n['id', 'name', 'nickName']",
            await PostgresInTest.RunAsync(Program, Path.Combine(folder!, "bin", "python"), "-", catalog.Port));
    }

    [SkippableFact]
    public async Task Active_Record_reads_the_schema_rows_and_intervals()
    {
        Skip.IfNot(TestProfile.IsNightly, "it needs the packages ruby-activerecord and ruby-pg");
        Skip.IfNot(
            Directory.Exists("/usr/share/doc/ruby-activerecord") && Directory.Exists("/usr/share/doc/ruby-pg"),
            "they are not installed");
        const string Program = """
            require 'active_record'
            ActiveRecord::Base.establish_connection(ARGV[0])
            class User < ActiveRecord::Base; end
            class Order < ActiveRecord::Base; end
            db = User.connection
            puts db.tables, db.views, User.primary_key, User.find(1).name, Order.where(city: 'Oslo').sum(:amount).to_f
            puts User.select("interval '1 day 2 hours' AS span").take.span.to_i
            User.transaction { puts User.create!(id: 2, name: 'Bo').id; raise ActiveRecord::Rollback }
            puts User.count, ActiveRecord::SchemaDumper.dump(db, StringIO.new).string[/create_table "users".*?,/]
            """;
        Assert.Equal(
            "users\norders\nid\nAnn\n10.5\n93600\n2\n1\ncreate_table \"users\",",
            await PostgresInTest.RunAsync(Program, "ruby", "-W0", "-", Address));
    }

    [SkippableFact]
    public async Task Sequelize_reads_the_schema_and_rows_in_its_time_zone()
    {
        var modules = Path.Combine(
            Environment.GetEnvironmentVariable("TEST_SERVERS") ?? "", "sequelize", "node_modules");
        Skip.IfNot(Directory.Exists(modules), "TEST_SERVERS has no sequelize; the nightly .ci/run installs it");
        const string Program = """
            const {Sequelize, DataTypes} = require('sequelize');
            const db = new Sequelize(process.argv[2], {logging: false, timezone: '+02:00'}), schema = db.getQueryInterface();
            const User = db.define('user', {id: {type: DataTypes.INTEGER, primaryKey: true}, name: DataTypes.TEXT}, {timestamps: false});
            (async () => {
              console.log((await db.transaction(transaction => User.findByPk(1, {transaction}))).name, await User.count());
              console.log(await schema.showAllTables(), Object.keys(await schema.describeTable('users')), (await schema.showIndex('users'))[0].name);
              const transaction = await db.transaction();
              console.log((await User.create({id: 2, name: 'Bo'}, {transaction})).name);
              await transaction.rollback();
              console.log((await db.query("SELECT timestamptz '2026-05-01 12:00Z'::text AS at", {plain: true})).at);
              await db.close();
            })();
            """;
        Assert.Equal(
            "Ann 1\n[ 'users' ] [ 'id', 'name', 'nickName' ] users_pkey\nBo\n2026-05-01 14:00:00+02",
            await PostgresInTest.RunAsync(Program, "env", $"NODE_PATH={modules}", "node", "-", Address));
    }

    private static string FindProgramOrSkip(string name, bool isCurrent)
    {
        var folder = isCurrent ? ServerProcess.FindInstalled("postgresql") : "/usr";
        Skip.If(folder is null, ServerProcess.Missing("postgresql"));
        var program = Path.Combine(folder!, "bin", name);
        Skip.IfNot(
            File.Exists(program) || Environment.GetEnvironmentVariable("CI") is not null,
            "the package postgresql is not installed");
        return program;
    }
}
