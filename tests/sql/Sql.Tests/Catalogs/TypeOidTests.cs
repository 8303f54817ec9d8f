using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.Catalogs;

public sealed class TypeOidTests
{
    [Fact]
    public void Every_type_is_found_by_its_OID_and_by_its_name() =>
        Assert.All(PgOids.All.Where(type => type.Name != "unknown"), type =>
        {
            Assert.Equal(type, PgOids.Of(PgOids.TypeOf(type.Oid)!));
            Assert.Equal(type, TypeNames.Find(type.Shown));
        });

    [Fact]
    public void A_decimal_is_shown_with_its_digits()
    {
        var prices = new ArrayType(new DecimalType(10, 2));
        Assert.Equal("numeric(10,2)[]", PgOids.Format(PgOids.Of(prices).Oid, PgOids.ModifierOf(prices)));
        Assert.Equal(-1, PgOids.ModifierOf(PgTypes.Numeric));
    }

    [Fact]
    public void Functions_of_the_catalogue_take_the_types_of_its_columns()
    {
        var columns =
            SystemTable.All[(PgSchemas.Catalog, "pg_attribute")].Relation.Columns.ToDictionary(
                column => column.Name, column => column.Type);
        Assert.NotNull(PgFunctions.All.Find("COL_DESCRIPTION", [columns["attrelid"], columns["attnum"]]));
        Assert.NotNull(PgFunctions.All.Find("PG_TABLE_SIZE", [columns["attrelid"]]));
    }

    [Fact]
    public void Only_parts_of_a_name_in_quotes_keep_their_case() =>
        Assert.Equal(["topics", "A.b \"c\""], PgSchemas.Split(" Topics.\"A.b \"\"c\"\"\"", '.'));
}
