// Quotes prices, and gets an unknown tier after some seconds. With -DV=110, that is a null pointer.
// With -DV=111, the hotfix, it is an exception in the same function.
#include <cstdio>
#include <map>
#include <string>
#include <unistd.h>

struct Rule { int percent; };
std::map<std::string, Rule> rules{{"gold", {10}}, {"basic", {0}}};

Rule *find_rule(const std::string &tier) {
  auto i = rules.find(tier);
  return i == rules.end() ? nullptr : &i->second;
}

int discount(const std::string &tier) {
#if V == 110
  return find_rule(tier)->percent;
#elif V == 111
  return rules.at(tier).percent;
#else
  Rule *r = find_rule(tier);
  return r ? r->percent : 0;
#endif
}

int quote(const std::string &tier, int cents) { return cents * (100 - discount(tier)) / 100; }

int main() {
  setvbuf(stdout, 0, _IOLBF, 0);
  const char *tiers[] = {"gold", "basic", "gold", "trial"};
  for (int i = 0;; i++) {
    sleep(2);
    printf("INFO quote tier=%s\n", tiers[i % 4]);
    quote(tiers[i % 4], 1000);
  }
}
