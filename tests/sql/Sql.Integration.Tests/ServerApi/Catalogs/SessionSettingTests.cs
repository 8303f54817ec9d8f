using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Catalogs;

/// <summary>Runs the statements with which drivers set up a session against Milena and a real PostgreSQL.</summary>
[Trait("Set", "Full")]
[Collection(CatalogInTest.Collection)]
public sealed class SessionSettingTests(CatalogInTest catalog, RealPostgres real)
{
    [SkippableFact]
    public Task Time_zones_are_set_as_in_PostgreSQL()
    {
        string[] zones =
        [
            "INTERVAL '+00:00' HOUR TO MINUTE", "INTERVAL '+05:30' HOUR TO MINUTE", "INTERVAL '-08:00' HOUR TO MINUTE",
            "INTERVAL '2' HOUR",
            "INTERVAL '3 hours'", "INTERVAL '1 month'", "2", "-7", "+3", "5.5", "'-3'", "'+02:00'", "'UTC+2'",
            "'Asia/Tokyo'",
        ];
        return AssertSameAsync(
            string.Concat(
                zones.Select(
                    zone => $"SET TIME ZONE {zone}; SHOW TimeZone; SELECT timestamptz '2026-05-01 12:00Z';\n")));
    }

    [SkippableTheory]
    [InlineData("postgres")]
    [InlineData("iso_8601")]
    [InlineData("sql_standard")]
    [InlineData("postgres_verbose")]
    public Task Random_intervals_are_formatted_and_parsed_as_in_PostgreSQL(string style)
    {
        var random = new Random(1);
        int RandomComponent(int max)
        {
            if (random.Next(3) == 0)
            {
                return 0;
            }

            var isNearZero = random.Next(3) == 0;
            return isNearZero ? random.Next(-1, 2) : random.Next(-max, max);
        }

        decimal Seconds() => RandomComponent(9000) / (random.Next(2) == 0 ? 1m : 1000m);
        var values = Enumerable.Range(0, TestProfile.IsNightly ? 5000 : 300).Select(_ => FormattableString.Invariant(
            $"(make_interval(months => {RandomComponent(30)}, days => {RandomComponent(40)}, mins => {RandomComponent(3000)}, secs => {Seconds()}))"));
        return AssertSameAsync($"""
            SET IntervalStyle = {style}; SHOW IntervalStyle;
            SELECT v, v::text::interval::text = v::text, ARRAY[v], to_json(v) FROM (VALUES {string.Join(", ", values)}) t (v);
            SELECT interval '-1 2:03:04', interval '-1-2', interval '-1 +2:03', interval '1 2:03:04' DAY TO MINUTE, interval '1 2' DAY TO HOUR,
              interval '2:03' MINUTE TO SECOND, interval '14 months' YEAR, interval '1-2' YEAR TO MONTH, interval '1.5' HOUR,
              interval '1.55' SECOND(1);
            """);
    }

    [SkippableFact]
    public Task Styles_of_dates_numbers_and_bytes_take_effect_as_in_PostgreSQL() => AssertSameAsync("""
        SET DateStyle = 'ISO, DMY'; SHOW DateStyle; SELECT date '01/02/2026', date '2026-01-02'; SET DateStyle = ISO; SHOW DateStyle;
        SET DateStyle TO iso, us; SELECT date '01/02/2026'; SET DateStyle = 'dmy, mdy'; SET IntervalStyle = none;
        SET extra_float_digits = 0; SELECT 0.1::float8 + 0.2, 1e15::float8, 1e-5::float8, 0.0001::float8, (1 / 3.0)::float4, 'NaN'::float8;
        SET extra_float_digits = -12; SELECT pi(), 12345::float8; SET extra_float_digits = 3; SELECT 0.1::float8 + 0.2; SET extra_float_digits = 4;
        BEGIN; SET LOCAL bytea_output = 'escape'; SELECT '\x00415cff'::bytea; END; SELECT '\x00'::bytea;
        SET standard_conforming_strings = true; SET row_security = false; SHOW row_security; SET lock_timeout = '2s'; SET lock_timeout = soon;
        SET client_encoding = 'utf-8'; SET XML OPTION content; SET ROLE NONE; SET ROLE postgres; RESET ROLE; SET enable_sort = maybe;
        SELECT name, setting, source, boot_val, vartype FROM pg_settings WHERE name = 'row_security';
        """);

    [SkippableFact]
    public async Task Every_user_setting_of_PostgreSQL_accepts_its_default_value()
    {
        // Three settings are excluded:
        // - force_parallel_mode was renamed in version 16.
        // - restrict_nonsystem_relation_kind: clients set it only if it exists, and then expect views to be refused.
        // - transaction_deferrable: PostgreSQL does not allow a query to set it.
        var statements = await real.QueryAsync("""
            SELECT format('SELECT %L FROM set_config(%L, %L, false);', name, name, current_setting(name)) FROM pg_settings
            WHERE context = 'user' AND name NOT IN ('force_parallel_mode', 'restrict_nonsystem_relation_kind', 'transaction_deferrable')
            """);
        await AssertSameAsync(string.Join('\n', statements));
    }

    [SkippableFact]
    public Task Transactions_take_modes_and_weak_locks_as_in_PostgreSQL() => AssertSameAsync("""
        LOCK pg_class IN ACCESS SHARE MODE;
        BEGIN; LOCK TABLE ONLY pg_catalog.pg_class, pg_type * IN ACCESS SHARE MODE NOWAIT; LOCK pg_class IN ROW EXCLUSIVE MODE;
        LOCK nothing IN ROW SHARE MODE; END;
        BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE, READ ONLY, DEFERRABLE; SET CONSTRAINTS ALL DEFERRED; COMMIT AND CHAIN;
        SHOW transaction_isolation; SHOW transaction_read_only; ROLLBACK AND NO CHAIN; SHOW transaction_read_only; COMMIT AND CHAIN;
        SET default_transaction_isolation = 'REPEATABLE READ'; SHOW transaction_isolation; SET default_transaction_isolation = 'none';
        """);

    private async Task AssertSameAsync(string script) => Assert.Equal(
        (await PostgresInTest.PsqlAsync(real.Port, script)).Split('\n'),
        (await PostgresInTest.PsqlAsync(catalog.Server.Port, script)).Split('\n'));
}
