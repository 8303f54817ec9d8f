using System.Text.RegularExpressions;
using Milena.Host.Ldap;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Spellings that OpenLDAP rewrites when it stores them, and that other directories keep.</summary>
public sealed class LdapMembershipTests
{
    private const string Pattern = "uid=([^,]+),ou=users,dc=shop";

    [Theory]
    [InlineData("UID=Alice,OU=Users,DC=Shop", "alice")]
    [InlineData("uid = alice , ou=users;  dc=shop ", "alice")]
    [InlineData("userid=alice,organizationalUnitName=users,domainComponent=shop", "alice")]
    [InlineData("OID.0.9.2342.19200300.100.1.1=alice,2.5.4.11=users,dc=shop", "alice")]
    [InlineData(@"uid=\61lice,ou=\75sers,dc=shop", "alice")]
    [InlineData("uid=alice,ou=users,dc=shop#'0101'B", "alice")]
    [InlineData(@"uid=Smith\,  J,ou=users,dc=shop", "smith, j")]
    [InlineData(@"uid=Smith\2c J,ou=users,dc=shop", " smith,  j")]
    [InlineData("""uid="Smith, J",ou=users,dc=shop""", "smith, j")]
    [InlineData(@"uid=S\C3\98REN,ou=users,dc=shop", "søren")]
    [InlineData(@"uid=shop\\61,ou=users,dc=shop", @"shop\61")]
    public void A_member_matches_in_every_spelling(string member, string user)
    {
        var memberships = Read("member", Pattern, CreateGroup("guests", member));

        Assert.Equal(["guests"], memberships.GetGroups(user));
        Assert.Empty(memberships.GetGroups("bob"));
    }

    [Fact]
    public void A_pattern_may_expect_the_stored_spelling() => Assert.Single(
        Read("member", "uid=(.*), ou=users", CreateGroup("guests", "uid=alice, ou=users")).GetGroups("alice"));

    [Fact]
    public void MemberUid_heeds_case_and_ignores_extra_spaces()
    {
        var memberships = Read("memberUid", pattern: null, CreateGroup("guests", "Alice", "bob "));

        Assert.Empty(memberships.GetGroups("alice"));
        Assert.Single(memberships.GetGroups("bob"));
    }

    [Fact]
    public void A_member_of_a_nested_group_is_in_the_outer_groups_even_in_a_cycle()
    {
        var memberships = Read(
            "member",
            Pattern,
            CreateGroup("interns", "uid=alice,ou=users,dc=shop"),
            CreateGroup("guests", "CN=Interns, ou=groups,dc=shop", "cn=visitors,ou=groups,dc=shop"),
            CreateGroup("visitors", "cn=guests,ou=groups,dc=shop", "uid=bob,ou=users,dc=shop"));

        Assert.Equal(["guests", "interns", "visitors"], memberships.GetGroups("alice").Order(StringComparer.Ordinal));
        Assert.Equal(["guests", "visitors"], memberships.GetGroups("bob").Order(StringComparer.Ordinal));
    }

    private static LdapEntry CreateGroup(string name, params string[] members) =>
        new($"cn={name},ou=groups,dc=shop", [name], members);

    private static LdapMemberships Read(string attribute, string? pattern, params LdapEntry[] groups)
    {
        var regex = pattern is null
            ? null
            : new Regex($@"\A(?:{pattern})\z", RegexOptions.IgnoreCase, TimeSpan.FromMinutes(1));
        var search = new LdapSearch("", 1, "", new LdapAttribute("cn", null), new LdapAttribute(attribute, regex));
        return LdapMemberships.FromGroups(groups, search);
    }
}
